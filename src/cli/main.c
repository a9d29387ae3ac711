/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The program godwit: see core/cli.h. Must not: contain anything but main(), so that tests can link the rest. */
#include "parse.h"

int main(int argc, char **argv)
{
	return cli_main(argc, argv);
}
