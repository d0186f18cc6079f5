#!/bin/bash
# The first process of a guest (guests.sh). The kernel's command line sets N, the guest's number.
[ $$ = 1 ] || { echo "this script runs only in a guest" >&2; exit 2; }
export PATH=/share:/usr/sbin:/usr/bin HOME=/root
mount -t proc proc /proc
mount -t sysfs sys /sys
mountpoint -q /dev || mount -t devtmpfs dev /dev
for name in etc run tmp var mnt root; do mount -t tmpfs tmp /$name; done
mount /dev/ubda /disk

cp -a /etc-template/* /etc
hostname "guest$N"
echo "127.0.0.1 localhost guest$N" >/etc/hosts
echo "hosts: files" >/etc/nsswitch.conf
printf '%s:x:%s:%s::/tmp:/bin/sh\n' root 0 0 _rpc 101 101 nobody 65534 65534 >/etc/passwd
echo root:x:0: >/etc/group

# NFS remembers on the disk who held locks before a restart.
mkdir -p /disk/.nfs/{sm,sm.bak,v4recovery,rpc_pipefs} /var/lib /run/rpcbind
ln -s /disk/.nfs /var/lib/nfs
ln -s /run /var/run
ln -s /proc/mounts /etc/mtab
ln -s /proc/self/fd /dev/fd

ip link set lo up
ip link set vec0 up
ip address add "10.9.0.$N/24" dev vec0
modprobe -a nfsv3 nfsv4
rpcbind
rpc.statd --no-notify
socat -t 3600 TCP-LISTEN:23,fork,reuseaddr EXEC:bash,nofork,stderr &
while :; do wait; sleep 1; done
