// A network between the TUN devices `near` and `far`, for kernels without netem.
//
//     delay_line ROUND_TRIP_S LOSS_SHARE BYTES_PER_S
//
// The loss and the bandwidth apply to each direction. A bandwidth of 0 is unlimited.
#define _GNU_SOURCE
#include <fcntl.h>
#include <net/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { MTU = 1500, SLOTS = 16384 };
static const int64_t SECOND_NS = 1000000000;
// A packet that would wait longer for the link is dropped.
static const int64_t QUEUE_NS = SECOND_NS / 5;

typedef struct {
    int64_t arrival_ns;
    int length;
    char bytes[MTU];
} Slot;

// The packets that were read from one device, in a ring.
typedef struct {
    Slot slots[SLOTS];
    uint64_t accepted, delivered;
    int64_t free_at_ns;
} Lane;

static Lane lanes[2];

static int64_t clock_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static struct pollfd tun(const char *name) {
    struct ifreq settings = {0};
    snprintf(settings.ifr_name, IFNAMSIZ, "%s", name);
    settings.ifr_flags = IFF_TUN | IFF_NO_PI;
    struct pollfd device = {open("/dev/net/tun", O_RDWR | O_NONBLOCK), POLLIN, 0};
    if (ioctl(device.fd, TUNSETIFF, &settings) != 0) {
        perror("/dev/net/tun");
        exit(1);
    }
    return device;
}

int main(int count, char **words) {
    if (count != 4) return 2;
    const int64_t one_way_ns = atof(words[1]) * SECOND_NS / 2;
    const double loss_share = atof(words[2]), bytes_per_s = atof(words[3]);
    struct pollfd devices[2] = {tun("near"), tun("far")};
    srandom(getpid());
    while (1) {
        int64_t sleep_ns = SECOND_NS / 2;
        for (int side = 0; side < 2; side++) {
            Lane *lane = &lanes[side];
            while (devices[side].revents & POLLIN && lane->accepted - lane->delivered < SLOTS) {
                Slot *slot = &lane->slots[lane->accepted % SLOTS];
                slot->length = read(devices[side].fd, slot->bytes, MTU);
                if (slot->length <= 0) break;
                const int64_t now_ns = clock_ns();
                if (lane->free_at_ns < now_ns) lane->free_at_ns = now_ns;
                if (random() < loss_share * RAND_MAX || lane->free_at_ns - now_ns > QUEUE_NS) continue;
                if (bytes_per_s > 0) lane->free_at_ns += slot->length * SECOND_NS / bytes_per_s;
                slot->arrival_ns = lane->free_at_ns + one_way_ns;
                lane->accepted++;
            }
            for (; lane->delivered < lane->accepted; lane->delivered++) {
                const Slot *slot = &lane->slots[lane->delivered % SLOTS];
                const int64_t left_ns = slot->arrival_ns - clock_ns();
                if (left_ns > 0) {
                    if (left_ns < sleep_ns) sleep_ns = left_ns;
                    break;
                }
                // A device that is still down refuses the packet, which is then lost.
                if (write(devices[1 - side].fd, slot->bytes, slot->length) < 0) continue;
            }
        }
        ppoll(devices, 2, &(struct timespec){0, sleep_ns}, NULL);
    }
}
