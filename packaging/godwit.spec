# SPDX-License-Identifier: GPL-2.0-or-later
# For Fedora; tools/package rpm calls it, also on other distributions, whose rpm knows nothing of systemd or meson.
# built: a build directory with the prefix /usr/local that is packed quickly, as it is; tests do that.
%{!?_unitdir: %global _unitdir /usr/lib/systemd/system}
%{!?_sysusersdir: %global _sysusersdir /usr/lib/sysusers.d}
%{!?_tmpfilesdir: %global _tmpfilesdir /usr/lib/tmpfiles.d}
%global debug_package %{nil}
%{?built:%global __os_install_post %{nil}}
%{?built:%global _binary_payload w0.gzdio}

Name: godwit
Version: %{?release_version}%{!?release_version:0}
Release: 1%{?dist}
Summary: Running programs move between the machines of a cluster
License: GPL-2.0-or-later
ExclusiveArch: x86_64 aarch64
BuildRequires: gcc >= 16, meson >= 1.0, python3, scdoc, systemd-rpm-macros
BuildRequires: pkgconfig(openssl) >= 3.0, pkgconfig(libzstd), pkgconfig(jansson), pkgconfig(libcap-ng), pkgconfig(libseccomp), pkgconfig(inih), pkgconfig(pam), pkgconfig(ncursesw), pkgconfig(fuse3)
Requires: systemd
Requires(post): systemd
Requires(preun): systemd
Requires(postun): systemd
Recommends: iproute

%description
Godwit makes several Linux machines work as one. A program that was started on
one of them moves, while it runs, to the machine that has processors and memory
to spare, and back. Neither the program nor the kernel is changed, and the
program keeps its process id, files, terminal, sockets and children.

%build
%if 0%{!?built:1}
export CFLAGS="%{optflags}"
meson setup --prefix=%{_prefix} --libexecdir=%{_libexecdir} --sbindir=%{_sbindir} --mandir=%{_mandir} --wrap-mode=nodownload -Dtests=false %{objects} %{sources}
meson compile -C %{objects}
%endif

%install
%if 0%{?built:1}
%{sources}/packaging/install-built %{built} %{buildroot}
%else
DESTDIR=%{buildroot} meson install --no-rebuild -C %{objects}
%endif
install -Dm644 %{sources}/LICENSE %{buildroot}%{_datadir}/licenses/godwit/LICENSE

# The text of packaging/upgrade is appended to this script.
%pre -f %{sources}/packaging/upgrade.pre
set -- prepare

%post
systemd-sysusers godwit.conf || :
systemd-tmpfiles --create godwit.conf || :
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
if [ $1 -eq 1 ]; then systemctl preset godwit-launcher.service godwitd.service || :; fi
%{_libexecdir}/godwit/finish-install

# Before Godwit is removed, all programs go to where they were started.
%preun
if [ $1 -eq 0 ]; then
	if [ -S /run/godwit/control.sock ]; then
		if godwit node drain --wait --timeout 2m; then
			touch /run/godwit/empty
		else
			echo "godwit: what is not home yet goes on where it is, until one of its machines is shut down" >&2
		fi
	fi
	if [ -d /run/systemd/system ]; then systemctl disable --now godwit-launcher.service godwitd.service || :; fi
fi

%postun
if [ $1 -eq 0 ]; then rm -f /var/lib/godwit/drained; fi
if [ $1 -eq 0 ] && [ -L /etc/apparmor.d/godwit-executor ]; then rm /etc/apparmor.d/godwit-executor; fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if [ $1 -eq 0 ]; then
		umount -l /run/godwit/cluster 2>/dev/null || :
		! grep -q '^godwit /mfs fuse' /proc/mounts || umount -l /mfs || :
		rmdir /mfs 2>/dev/null || :
		if [ -e /run/godwit/empty ]; then
			systemctl stop godwit-guests.service godwit-helpers.service godwit-evacuate.service || :
			rm -rf /run/godwit
		fi
	fi
fi

%files
%license %{_datadir}/licenses/godwit/LICENSE
%doc %{_datadir}/doc/godwit
%dir /etc/godwit
%config(noreplace) /etc/godwit/godwit.conf
%{_bindir}/godwit
%{_bindir}/godwit-client
%{_sbindir}/godwitd
%{_libexecdir}/godwit
%{_datadir}/godwit
%{_unitdir}/*
/usr/lib/NetworkManager/dispatcher.d/godwit
/usr/lib/NetworkManager/dispatcher.d/pre-down.d/godwit
%{_sysusersdir}/godwit.conf
%{_tmpfilesdir}/godwit.conf
%{_mandir}/man?/godwit*
%{_datadir}/bash-completion/completions/godwit
%{_datadir}/zsh/site-functions/_godwit
%{_datadir}/fish/vendor_completions.d/godwit.fish
