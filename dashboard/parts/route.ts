import { useLayoutEffect, useState } from "preact/hooks";
import { type Bytes, byteOf, encode, hex } from "./bytes.ts";

export const databases = 16;

/** Returns the fragment of the URL, and re-renders the calling component when it changes. */
export function useHash(): string {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const moved = (): void => setHash(location.hash);
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  return hash;
}

/** The URL of a database, #keys/DB, or of one of its keys, #keys/DB/KEY, with the key's bytes percent-encoded. */
export function keyUrl(db: number, key?: Bytes): string {
  if (key === undefined) return `#keys/${db}`;
  return `#keys/${db}/${key.replace(/[^\w:/.@-]/g, (byte) => hex(byte, "%").toUpperCase())}`;
}

/** The inverse of `keyUrl`. Any other fragment selects database 0. */
export function parseKeyUrl(hash: string): { readonly db: number; readonly key: Bytes | undefined } {
  const [, db, key] = /^#keys\/(\d+)(?:\/(.*))?$/s.exec(hash) ?? [];
  if (db === undefined || Number(db) >= databases) return { db: 0, key: undefined };
  const decoded = key && encode(key).replace(/%([\da-f]{2})/gi, (_, digits: string) => byteOf(digits));
  return { db: Number(db), key: decoded };
}
