/* The releases of Kubernetes that simulated clusters run. sim_start() fails once SIM_RELEASE is no longer hactl's default. */
#ifndef TESTS_RELEASE_H
#define TESTS_RELEASE_H

#define SIM_MINOR "1.37"
#define SIM_RELEASE "v" SIM_MINOR ".1"
#define SIM_PREVIOUS_MINOR "1.36"
#define SIM_PREVIOUS "v" SIM_PREVIOUS_MINOR ".2" /* where upgrades begin */
#define SIM_EARLIER "v1.35.3"

/* Without learners. An upgrade cannot leave their kubelets two releases behind. */
#define SIM_OLD "v1.20.2"
#define SIM_OLD_NEXT "v1.21.1"
#define SIM_OLD_LATER "v1.22.3"

#endif
