/*
 * Makes a program that uses the system's OpenSSL write a TLS key log. librdkafka has no option for that.
 *
 *     cc -shared -fPIC -o keylog.so keylog.c -lssl
 *     LD_PRELOAD=$PWD/keylog.so SSLKEYLOGFILE=keys.log kcat -F client.properties -P -t orders
 *
 * This works with Debian's kcat. It has no effect on a program that contains its own copy of OpenSSL.
 */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <openssl/ssl.h>

static void append(const SSL *ssl, const char *line) {
    FILE *file = fopen(getenv("SSLKEYLOGFILE"), "a");
    if (file) { fprintf(file, "%s\n", line); fclose(file); }
}

SSL *SSL_new(SSL_CTX *context) {
    SSL *(*original)(SSL_CTX *) = dlsym(RTLD_NEXT, "SSL_new");
    if (getenv("SSLKEYLOGFILE")) SSL_CTX_set_keylog_callback(context, append);
    return original(context);
}
