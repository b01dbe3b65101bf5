/* Finds the word that a user probably meant, for "did you mean". */
#ifndef BASE_NEAR_H
#define BASE_NEAR_H

/* Returns the closest candidate, or NULL if more than a third of the letters differ in all of them,
 * or if several are equally close. candidates ends in NULL. Ignores case. Two swapped neighbors
 * count as one difference. */
const char *near_match(const char *word, const char *const *candidates);

#endif
