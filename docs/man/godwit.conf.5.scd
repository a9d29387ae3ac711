godwit.conf(5)

# NAME

godwit.conf - the configuration of a node of a Godwit cluster

# SYNOPSIS

_/etc/godwit/godwit.conf_

_/etc/godwit/godwit.conf.d/\*.conf_

# DESCRIPTION

*godwitd*(8) reads this file when it starts, and again for *godwit node reload*. The file is optional, because each setting has a default,
which follows its name below. The files in _godwit.conf.d_ are read afterwards, in the order of their names, and override it.

A line is *[section]*, _name_ = _value_, or a comment that begins with *#*. A list may continue on indented lines. The words of a list are
patterns (*\**, *?*, *[a-z]*), and a pattern that starts with *!* excludes what it matches.

*godwitd --check-config* reports each error with its file and line. *godwitd --show-config* prints the configuration in effect.

# SETTINGS

@SETTINGS@
# EXAMPLE

This node takes guests from everybody but root, keeps 2 GiB of memory free, and sends all guests away while the owner is at a terminal:

```
[guests]
users = * !root
keep-memory = 2G

[owner]
then = expel
```

# SEE ALSO

*godwitd*(8), *godwit*(1)
