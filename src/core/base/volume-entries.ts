/**
 * The files and folders that file systems, NAS systems and desktops add to a volume. They are skipped only where qdfs or MinIO
 * chooses all names. Never apply this list to users' files or to the keys of objects.
 */

/** deploy/image/claim-volume repeats these names, and a test compares the two. */
export const VOLUME_ENTRY_NAMES: ReadonlySet<string> = new Set([
  ...["lost+found", ".snapshot", "~snapshot", ".snapshots", ".snap", ".zfs", "aquota.user", "aquota.group"],
  // Synology
  ...["@eaDir", "#recycle", "#snapshot", "@tmp", "@sharebin", ".SynologyWorkingDirectory"],
  // QNAP and Asustor
  ...["@Recycle", "@Recently-Snapshot", "@Transcode", ".streams", "#Recycle"],
  // Samba, TrueNAS, Unraid and Netatalk
  ...[".recycle", ".windows", ".Recycle.Bin", ".AppleDB", ".AppleDesktop", ".AppleDouble"],
  ...["Network Trash Folder", "Temporary Items"],
  // Windows, macOS and Linux desktops
  ...["System Volume Information", "$RECYCLE.BIN", "desktop.ini", "Thumbs.db"],
  ...[".DS_Store", "._.DS_Store", ".fseventsd", ".Spotlight-V100", ".TemporaryItems", ".Trashes", ".Trash"],
  // These keep an empty directory in git.
  ...[".gitkeep", ".keep"],
]);
/** QNAP's thumbnails and indexes, the trash of each desktop user, and deleted files that are still open on NFS or FUSE. */
const PATTERN = /^\.(@__\w+|Trash-\d+|(nfs|fuse_hidden)[0-9a-f]{16,})$/;

export function isVolumeEntry(name: string): boolean {
  return VOLUME_ENTRY_NAMES.has(name) || PATTERN.test(name);
}
