/* A library for LD_PRELOAD that syncs the directory after each rename, for which Ratis has no setting. */

#define _GNU_SOURCE
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int rename(const char *source, const char *target)
{
    if (renameat(AT_FDCWD, source, AT_FDCWD, target) != 0) return -1;
    int directory = open(dirname(strdupa(target)), O_RDONLY | O_DIRECTORY);
    if (directory < 0) return -1;
    int result = fsync(directory);
    close(directory);
    return result;
}
