# Add the sources and headers of your Raft, such as $(wildcard ../src/*.[ch]).
SOURCES = adapter.c
CFLAGS ?= -std=gnu23 -O2 -g -Wall -Wextra

adapter: $(SOURCES) Makefile
	$(CC) $(CPPFLAGS) $(CFLAGS) $(LDFLAGS) -o $@ $(filter %.c,$^) $(LDLIBS) -ljansson
