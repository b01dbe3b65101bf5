/* Turns an answer into JSON, or into an error. */
#include <string.h>
#include <time.h>

#include "kube/parts.h"

json_t *kube_parse(struct kube *k, const struct kube_request *q, const struct kube_answer *a,
		   struct err *err)
{
	json_error_t where;
	json_t *root = json_loadb(buf_str(&a->body), a->body.len, JSON_ALLOW_NUL, &where);

	if (json_is_object(root))
		return root;
	if (root)
		err_set(err, ERR_FAILED,
			"%s: %s %s: the answer is not a JSON object; check that this is an API "
			"server",
			k->where, q->method, q->path);
	else
		err_set(err, ERR_FAILED,
			"%s: %s %s: the answer is not JSON (line %d: %s); check that this is an "
			"API server",
			k->where, q->method, q->path, where.line, where.text);
	json_decref(root);
	return NULL;
}

static int refused_login(struct kube *k, struct err *err)
{
	time_t when = (time_t)k->config.cert_expires;
	char text[32];
	struct tm tm;

	if (when > time(NULL) || !gmtime_r(&when, &tm))
		return err_set(err, ERR_CONNECT,
			       "%s: the client certificate in '%s' was refused; check that it "
			       "belongs to this cluster",
			       k->where, k->config.name);
	strftime(text, sizeof(text), "%Y-%m-%d", &tm);
	return err_set(err, ERR_CONNECT,
		       "%s: the client certificate in '%s' expired on %s; run 'hactl certs renew'",
		       k->where, k->config.name, text);
}

int kube_refused(struct kube *k, const struct kube_request *q, const struct kube_answer *a,
		 struct err *err)
{
	auto_buf struct buf why = BUF_INIT;

	if (k->anonymous && (a->status == 401 || a->status == 403))
		return 0; /* an API server that requires a login is running */
	if (a->status == 401)
		return refused_login(k, err);
	if (a->status >= 300 && a->status < 400)
		return err_set(err, ERR_FAILED,
			       "%s: %s %s: the answer is a redirect (HTTP %d), which an API server "
			       "never sends; check the address",
			       k->where, q->method, q->path, a->status);
	transfer_quote_status(&why, &a->body);
	if (strstr(buf_str(&why), "database space exceeded"))
		return err_set(
			err, ERR_FAILED,
			"etcd's database has reached its quota; run 'hactl etcd defrag --disarm'");
	return err_set(err, ERR_FAILED, "%s: %s %s: %s%sHTTP %d", k->where, q->method, q->path,
		       buf_str(&why), why.len ? ", " : "", a->status);
}
