// A minimal paced client, and a server that notes when the requests of any client were sent.
// paced client PORT RATE SECONDS LEAD_US: sends GETs evenly on 50 connections. It sleeps until LEAD_US before each, and then polls.
// paced server PORT UPSTREAM: answers a GET with a constant and prints the kernel's timestamp of its packet in nanoseconds, which on
// loopback is taken during the client's send. Other commands go to the server on the port UPSTREAM. It ends with its standard input.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define GET "*2\r\n$3\r\nGET\r\n"
enum { CONNECTIONS = 50, SECOND = 1000000000, STAMPS_MAX = 1 << 22 };
static const char REQUEST[] = GET "$10\r\nkey:000000\r\n", REPLY[] = "$3\r\nxxx\r\n";
static char in[1 << 18];
static int events, one = 1;

static struct sockaddr_in address_of(const char *port) { return (struct sockaddr_in){AF_INET, htons(atoi(port)), {htonl(INADDR_LOOPBACK)}, {0}}; }
static long nanoseconds(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return nanoseconds(time);
}

static int watch(int fd, unsigned flags) {
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    epoll_ctl(events, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN | flags, {.fd = fd}});
    return fd;
}

static int dial(struct sockaddr_in address) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(fd, (void *)&address, sizeof address)) exit(1);
    return watch(fd, 0);
}

static int serve(struct sockaddr_in address, struct sockaddr_in upstream) {
    static long stamps[STAMPS_MAX];
    static int other[1024];
    int listener = socket(AF_INET, SOCK_STREAM, 0), count = 0;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    setsockopt(listener, SOL_SOCKET, SO_TIMESTAMPNS, &one, sizeof one);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 512)) return 1;
    watch(listener, 0), watch(STDIN_FILENO, 0);
    for (struct epoll_event ready; epoll_wait(events, &ready, 1, -1) == 1 && ready.data.fd != STDIN_FILENO;) {
        int fd = ready.data.fd;
        if (fd == listener) {
            int client = watch(accept(listener, 0, 0), 0), server = dial(upstream);
            other[client] = server, other[server] = client;
            continue;
        }
        struct { struct cmsghdr header; struct timespec time; } stamp = {0};
        struct msghdr message = {.msg_iov = &(struct iovec){in, sizeof in}, .msg_iovlen = 1, .msg_control = &stamp, .msg_controllen = sizeof stamp};
        int size = recvmsg(fd, &message, 0);
        if (size <= 0) close(other[fd]), close(fd);
        else if (memcmp(in, GET, sizeof GET - 1) || !memmem(in, size, "key:", 4)) send(other[fd], in, size, MSG_NOSIGNAL);
        else
            for (char *at = in; (at = memchr(at, '*', in + size - at)) && count < STAMPS_MAX; at++)
                stamps[count++] = nanoseconds(stamp.time), send(fd, REPLY, sizeof REPLY - 1, MSG_NOSIGNAL);
    }
    for (int i = 0; i < count; i++) printf("%ld\n", stamps[i]);
    return 0;
}

static int pace(struct sockaddr_in address, long rate, long seconds, long lead) {
    int sockets[CONNECTIONS], timer = watch(timerfd_create(CLOCK_MONOTONIC, 0), EPOLLET);
    for (int i = 0; i < CONNECTIONS; i++) sockets[i] = dial(address);
    for (long began = now(), sent = 0, alarm = 0; sent < rate * seconds;) {
        long due = began + sent * SECOND / rate, left = due - now();
        if (left <= 0) send(sockets[sent++ % CONNECTIONS], REQUEST, sizeof REQUEST - 1, 0);
        if (left <= 0 && sent % CONNECTIONS) continue;
        if (left > lead && alarm != due - lead) {
            alarm = due - lead;
            timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = {alarm / SECOND, alarm % SECOND}}, 0);
        }
        struct epoll_event ready[64];
        for (int i = 0, n = epoll_wait(events, ready, 64, left > lead ? -1 : 0); i < n; i++)
            if (ready[i].data.fd != timer) recv(ready[i].data.fd, in, sizeof in, 0);
    }
    return 0;
}

int main(int count, char **words) {
    events = epoll_create1(0);
    if (count == 4) return serve(address_of(words[2]), address_of(words[3]));
    return pace(address_of(words[2]), atol(words[3]), atol(words[4]), 1000 * atol(words[5]));
}
