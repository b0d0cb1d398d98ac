/**
 * etcd clients expect a SHA-256 digest after a snapshot, at a multiple of 512 bytes, and detect it from the
 * file size. A backup saved by an etcd client therefore ends with zero padding and a digest:
 *
 *     frames …  end │ zeros │ digest
 *                   └ 0-511 ┘└─ 32 ─┘
 */
const sectorBytes = 512;
export const digestBytes = 32;

/** Number of padding bytes between a backup of size `bytes` and its digest. */
export function paddingAfter(bytes: number): number {
  return (sectorBytes - (bytes % sectorBytes)) % sectorBytes;
}

/** File size of a backup of size `bytes` as saved by an etcd client, including padding and digest. */
export function bytesWithDigest(bytes: number): number {
  return bytes + paddingAfter(bytes) + digestBytes;
}
