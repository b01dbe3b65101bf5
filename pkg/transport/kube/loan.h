/* Lends a client's login, and its route to the API, to a program on this machine. */
#ifndef KUBE_LOAN_H
#define KUBE_LOAN_H

#include "kube/kube.h"

constexpr int KUBE_LOAN_CONNECTIONS = 4;

struct kube_loan {
	struct buf kubeconfig;
	char *host;              /* of the server in it */
	const char *server_name; /* for which the server's certificate is valid */

	/* private */
	struct kube *client;
	int listener, ended;
	pthread_t relays[KUBE_LOAN_CONNECTIONS];
	int nrelays;
};

/* Takes the route of the client's last request. For a tunnel, a port on 127.0.0.1 passes the
 * program's TLS on, and the client must rest until kube_end_loan(). loan begins as zeros. */
int kube_lend(struct kube *k, struct kube_loan *loan, struct err *err) MUST_CHECK;
void kube_end_loan(struct kube_loan *loan);

#endif
