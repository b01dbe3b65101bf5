/* Masks secrets in diffs, logs and diagnostics. */
#ifndef BASE_MASK_H
#define BASE_MASK_H

/* Masks secrets in text, character by character: bootstrap tokens, certificate keys, JSON web
 * tokens, private keys (PEM or base64, complete or not), passwords in URLs, and the values of
 * fields, options and variables such as auth_pass, --token and DB_PASSWORD. Keeps line endings.
 * When in doubt, it masks too much. */
void mask_secrets(char *text);
/* Returns true if s, in text, is the value of a field "sha256". */
bool mask_is_checksum(const char *text, const char *s);

/* Masks only the passwords in URLs. */
void mask_in_urls(char *text);

/* from follows the "://" of a URL, in a text that ends at end. Returns the '@' after its password,
 * and sets *password; or NULL if it has none. The password need not be percent-encoded. */
const char *mask_find_password(const char *from, const char *end, const char **password);

#endif
