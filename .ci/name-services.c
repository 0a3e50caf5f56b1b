// Linked into the static programs by .ci/static.
//
// Even a static glibc loads the modules that the host's /etc/nsswitch.conf names, such as libnss_compat.so.2. They are
// built for the host's glibc, and can crash any other. "files" and "dns" are part of glibc since 2.34, so they need none.
#include <features.h>
#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "the static programs need glibc 2.34 or later to build"
#endif

__attribute__((constructor)) static void use_built_in_name_services(void) {
    // libpcap looks up the names in capture filters in the last four.
    static const char *const in_files[] = {"passwd", "group", "ethers", "networks", "protocols", "services"};
    for (unsigned i = 0; i < sizeof in_files / sizeof *in_files; i++) {
        __nss_configure_lookup(in_files[i], "files");
    }
    __nss_configure_lookup("hosts", "files dns");
}
