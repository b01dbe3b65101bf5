/* Which problem causes which. */
#ifndef STATUS_CAUSES_H
#define STATUS_CAUSES_H

/* What a problem is about. */
enum {
	PART_RUNTIME = 1 << 0,
	PART_KUBELET = 1 << 1,
	PART_READY = 1 << 2,
	PART_ETCD = 1 << 3,
	PART_API = 1 << 4,
	PART_PODS = 1 << 5, /* the other static pods, and those of addons */
	PART_VIP = 1 << 6,
	PART_CLIENT = 1 << 7, /* of etcd's quorum, so another node can be the cause */
	PART_MEMBERS = 1 << 8,
	PART_START = 1 << 9,    /* of new pods */
	PART_NETWORK = 1 << 10, /* of pods */
	PART_SERVICES = 1 << 11,
	PART_DNS = 1 << 12,
	PART_MADE = 1 << 13, /* pods that a controller creates, and the scheduler places */
	PART_LOG = 1 << 14,  /* what the node's logs say about another problem */
};

struct cause_row {
	const char *code;
	unsigned is, breaks; /* it is a symptom of an earlier row that breaks what it is */
	/* For people, if hactl does not cure it: plain words, with NODE for the node's name. */
	const char *command;
	bool needs_no_api; /* that command */
	bool may_pass;     /* by itself, as while a node starts */
	bool stays;        /* until a person acts, so no command waits for its end */
};

/* The rows are in the order of causes, and of their cures. The last one is for all other codes. */
const struct cause_row *status_find_row(const char *code);

#endif
