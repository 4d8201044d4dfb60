/* The options of the adapter, and what it declares with them. */
#ifndef OPTIONS_H
#define OPTIONS_H

#include "server.h"

/* Without options, all features are on. Returns nullptr, or what is wrong with them. */
const char *read_options(struct cluster_options *chosen, json_t *options);

/* Add the features and their events to init_ok. */
void declare(const struct cluster_options *options, json_t *reply);

#endif
