import { useLayoutEffect } from "preact/hooks";
import { userDatabases } from "../cluster/databases.ts";
import { type Bytes, byteOf, encode, hex } from "./bytes.ts";
import { viewState } from "./retained.ts";
import { Signal, useSignal } from "./signal.ts";

/** The fragment of the URL, which selects the view. */
class Route extends Signal {
  hash = location.hash;
  /** The number of open forms whose input a navigation would discard. */
  editedForms = 0;

  constructor() {
    super();
    addEventListener("hashchange", ({ oldURL }) => {
      if (this.editedForms > 0 && !confirm("Leave this dialog and discard your input?"))
        return history.pushState(null, "", oldURL);
      viewState.set(`url ${viewOf(this.hash)}`, this.hash);
      this.hash = location.hash;
      this.changed();
    });
  }
}

const route = new Route();

/** Returns the fragment of the URL, and re-renders the calling component when it changes. */
export function useHash(): string {
  return useSignal(route).hash;
}

export function viewOf(hash: string): string {
  return hash.slice(1).split("/")[0]!;
}

/** The URL at which the user left a view. */
export function lastUrl(view: string): string {
  return view === viewOf(route.hash) ? route.hash : String(viewState.get(`url ${view}`) ?? `#${view}`);
}

/** While `isActive`, the browser asks before it closes or reloads the tab. */
export function useUnloadGuard(isActive: boolean): void {
  useLayoutEffect(() => {
    if (!isActive) return undefined;
    const ask = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, [isActive]);
}

/** While `isEdited`, every navigation needs confirmation, including the browser's Back button. */
export function useNavigationGuard(isEdited: boolean): void {
  useUnloadGuard(isEdited);
  useLayoutEffect(() => {
    if (!isEdited) return undefined;
    route.editedForms++;
    return () => void route.editedForms--;
  }, [isEdited]);
}

/** The URL of a database, #keys/DB, or of one of its keys, #keys/DB/KEY, with the key's bytes percent-encoded. */
export function keyUrl(db: number, key?: Bytes): string {
  return key === undefined ? `#keys/${db}` : `#keys/${db}/${percentEncoded(key)}`;
}

/** The URL of the memory usage below a prefix. */
export function memoryUrl(db: number, prefix: Bytes): string {
  return `#memory/${db}/${percentEncoded(prefix)}`;
}

/** The URL of the job queues of a database, or of one of them. */
export function queueUrl(db: number, key?: Bytes): string {
  return keyUrl(db, key).replace("#keys", "#queues");
}

/** The URL of a queue with the jobs in one state: #queues/DB/KEY?STATE, followed by =GROUP if the queue has groups. */
export function jobsUrl(db: number, key: Bytes, state: string, group: Bytes | undefined): string {
  return `${queueUrl(db, key)}?${state}${group === undefined ? "" : `=${percentEncoded(group)}`}`;
}

/** The inverse of `queueUrl` and `jobsUrl`. */
export function parseQueueUrl(
  hash: string,
): ReturnType<typeof parseKeyUrl> & Record<"state" | "group", Bytes | undefined> {
  const [, path = hash, state, group] = /^(.*)\?(waiting|delayed|running|dead)(?:=(.*))?$/s.exec(hash) ?? [];
  return { ...parseKeyUrl(path), state, group: group && percentDecoded(group) };
}

/** The inverse of `keyUrl`, `memoryUrl` and `queueUrl`. Any other fragment selects the user's first database. */
export function parseKeyUrl(hash: string): { readonly db: number; readonly key: Bytes | undefined } {
  const [, db = userDatabases.nearest(0), key] = /^#\w+\/(\d{1,10})(?:\/(.*))?$/s.exec(hash) ?? [];
  return { db: Number(db), key: key && percentDecoded(key) };
}

function percentDecoded(text: string): Bytes {
  return encode(text).replace(/%([\da-f]{2})/gi, (_, digits: string) => byteOf(digits));
}

function percentEncoded(name: Bytes): string {
  return name.replace(/[^\w:/.@-]/g, (byte) => hex(byte, "%").toUpperCase());
}
