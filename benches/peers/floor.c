// The cheapest client and server that the kernel allows: one recv and one send per batch, prebuilt bytes, no keyspace, no histogram.
// floor client PORT PIPELINE REQUESTS: half SET and half GET of 32 bytes on 50 connections.
// floor server PORT: answers these two commands with constants.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define VALUE "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
enum { CONNECTIONS = 50, KEYS = 100000, SET_REPLY = 5, GET_REPLY = 39 };
static char in[1 << 18], out[1 << 18];
static int events;

static void watch(int socket) {
    int one = 1;
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    epoll_ctl(events, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.fd = socket}});
}

static int serve(struct sockaddr_in address) {
    int listener = socket(AF_INET, SOCK_STREAM, 0), one = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 512)) return 1;
    watch(listener);
    for (struct epoll_event ready[64];;)
        for (int i = 0, n = epoll_wait(events, ready, 64, -1); i < n; i++) {
            int fd = ready[i].data.fd, used = 0;
            if (fd == listener) { watch(accept(listener, 0, 0)); continue; }
            int size = recv(fd, in, sizeof in, 0);
            if (size <= 0) { close(fd); continue; }
            for (char *at = in; (at = memchr(at, '*', in + size - at)); at++)
                if (at[1] == '3') memcpy(out + used, "+OK\r\n", SET_REPLY), used += SET_REPLY;
                else memcpy(out + used, "$32\r\n" VALUE "\r\n", GET_REPLY), used += GET_REPLY;
            send(fd, out, used, MSG_NOSIGNAL);
        }
}

int main(int count, char **words) {
    struct sockaddr_in address = {AF_INET, htons(atoi(words[2])), {htonl(INADDR_LOOPBACK)}};
    events = epoll_create1(0);
    if (count == 3) return serve(address);
    // Each GET follows the SET of its key on the same connection, so it hits, and counting bytes is enough.
    static char text[KEYS * 128];
    static int start[2 * KEYS + 1], next[1024], due[1024];
    for (int i = 0, used = 0; i < 2 * KEYS; start[++i] = used)
        used += sprintf(text + used, i % 2 ? "*2\r\n$3\r\nGET\r\n$10\r\nkey:%06d\r\n" : "*3\r\n$3\r\nSET\r\n$10\r\nkey:%06d\r\n$32\r\n" VALUE "\r\n", (int)(i / 2 * 7919L % KEYS));
    int pipeline = atoi(words[3]), n = CONNECTIONS;
    struct epoll_event ready[64];
    for (int i = 0; i < n; i++) {
        int fd = ready[i].data.fd = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(fd, (void *)&address, sizeof address)) return 1;
        watch(fd), next[fd] = i * 3968;
    }
    long requests = 0;
    for (long wanted = atol(words[4]); requests < wanted; n = epoll_wait(events, ready, 64, 1000))
        for (int i = 0; i < n; i++) {
            int fd = ready[i].data.fd;
            if (due[fd] && (due[fd] -= recv(fd, in, sizeof in, 0))) continue;
            int first = next[fd] + pipeline > 2 * KEYS ? 0 : next[fd];
            next[fd] = first + pipeline, requests += pipeline;
            due[fd] = pipeline > 1 ? pipeline / 2 * (SET_REPLY + GET_REPLY) : first % 2 ? GET_REPLY : SET_REPLY;
            send(fd, text + start[first], start[first + pipeline] - start[first], 0);
        }
}
