/* The part of struct run that only this module uses. */
#ifndef RUN_ENGINE_H
#define RUN_ENGINE_H

#include <pthread.h>
#include <stdint.h>

#include "base/buf.h"

struct run_engine {
	const char *phase;
	struct run_queue *queue;
	int64_t start_ms;
	struct buf direct;           /* see run/direct.h */
	_Atomic bool release_warned; /* that a node's kubeadm is newer than hactl supports */
	pthread_mutex_t counting;    /* for the results and the places */
	struct run_place {           /* of a step that limits how many nodes apply it at a time */
		const struct step *step;
		int taken;
	} places[4];
	pthread_cond_t left; /* a place */
};

#endif
