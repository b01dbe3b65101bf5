/* Allocates many small objects that are freed together. */
#include "yaml/stream.h"

#include <string.h>

#define BLOCK_LEN (8u << 10)

struct arena_block {
	struct arena_block *next;
	size_t used, cap;
	void *data[];
};

void *arena_alloc(struct arena *a, size_t need)
{
	struct arena_block *b = a->blocks;

	if (!b || b->cap - b->used < need) {
		size_t cap = need > BLOCK_LEN ? need : BLOCK_LEN;

		b = MUST(calloc(1, sizeof(*b) + cap));
		b->cap = cap;
		b->next = a->blocks;
		a->blocks = b;
	}
	b->used += need;
	return (char *)b->data + b->used - need;
}

bool arena_has(const struct arena *a, const void *object)
{
	for (const struct arena_block *b = a->blocks; b; b = b->next)
		if ((uintptr_t)object - (uintptr_t)b->data < b->used)
			return true;
	return false;
}

void arena_release(struct arena *a)
{
	struct arena_block *next;

	for (struct arena_block *b = a->blocks; b; b = next) {
		next = b->next;
		explicit_bzero(b->data, b->used);
		free(b);
	}
	a->blocks = NULL;
}
