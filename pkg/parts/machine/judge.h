/* Judges the fields mirrors, proxy, containerd and download, and their files. */
#ifndef MACHINE_JUDGE_H
#define MACHINE_JUDGE_H

#include "run/verdict.h"

void machine_judge(const struct run *r, struct verdict *v);

#endif
