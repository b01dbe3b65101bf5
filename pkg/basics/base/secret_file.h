/* Reads a file whose first line is a secret, as editors and shells of any system save it. */
#ifndef BASE_SECRET_FILE_H
#define BASE_SECRET_FILE_H

#include "base/buf.h"

#define SECRET_FILE_MAX 8192 /* the tokens of some registries have several thousand characters */

struct secret_file {
	struct buf line; /* the first that is not empty, with its spaces */
	bool has_bom;
	bool has_more_lines;
};
void secret_file_release(struct secret_file *f);
#define auto_secret_file AUTO(secret_file_release)

/* Refuses a file that is empty, too large or in UTF-16, with ERR_CONFIG. content completes the
 * advice "write ... into it". No message quotes the file. */
int secret_file_read(const char *path, const char *content, struct secret_file *f, struct err *err)
	MUST_CHECK;

/* The same for the password of an account, which has at most SECRET_PASSWORD_MAX bytes. */
int secret_file_read_password(const char *path, struct secret_file *f, struct err *err) MUST_CHECK;
#define SECRET_PASSWORD_MAX 1024

/* Returns what is probably in a secret by mistake, such as "a space at its end", or NULL. */
const char *secret_file_find_stray(const char *secret, size_t len);

#endif
