# Usage: unshare --mount sh run.sh VOLUME_PROGRAM MICROSECONDS FOLDER COMMAND...
#
# Replaces itself with COMMAND, for which FOLDER is a new ext4 file system on a block device with that write latency.
# No other process sees the mount. When COMMAND ends, however it ends, Linux releases the mount, the device and the volume.
set -eu
program=$1 micros=$2 folder=$3
shift 3
PATH=$PATH:/usr/sbin

"$program" "$folder" "$micros"
# A lazy unmount takes effect when the volume is no longer in use.
trap 'umount --lazy "$folder"' EXIT
device=$(losetup --find --show --direct-io=on "$folder/volume")
# Detaching an open device takes effect when it is closed.
exec 3<"$device"
losetup --detach "$device"
umount --lazy "$folder"
# The volume is all zeros, so nothing has to be initialized in the background.
mkfs.ext4 -q -E nodiscard,assume_storage_prezeroed=1 "$device"
# The volume's program would keep a mount in this namespace alive, so COMMAND gets another namespace.
exec unshare --mount sh -c 'mount "$1" "$2" && shift 2 && exec "$@" 3<&-' sh "$device" "$folder" "$@"
