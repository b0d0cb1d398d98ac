/** How a server writes to the disk. */
export interface Storage {
  /** The data folder, which no other server uses. */
  readonly folder: string;
  /** When a write is synced: before the reply, or within a second. */
  readonly fsync: "always" | "interval";
  /** Whether the server compacts its log automatically as it grows, as in production. */
  readonly cutsLog: boolean;
}
