/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a recipe may read of the system, which has to be the same on its node. An entry is a letter and a path; without
 * a path it means the places where compilers look by themselves.
 */
#ifndef GODWIT_EXEC_MAKE_SYSTEM_H
#define GODWIT_EXEC_MAKE_SYSTEM_H

#include "machine.h"

#define SYSTEM_TREE "T" /* the file, or all files below the directory */
#define SYSTEM_LIBRARIES "L" /* the libraries and objects in the directory */
#define SYSTEM_LINK "K" /* the target of the symbolic link, wherever that lies */

/* In the order in which they are searched. The trees have the compilers' own programs, too, and the assembler
 * stands for all of binutils. */
#define SYSTEM_TREES \
	"/usr/local/include", "/usr/include", "/usr/lib/gcc", "/usr/libexec/gcc", "/usr/lib/clang", "/usr/bin/as"
#define SYSTEM_LIBRARY_DIRS "/usr/local/lib64", "/usr/local/lib", "/usr/lib/" MACHINE_TRIPLET, "/usr/lib64", "/usr/lib"

#endif
