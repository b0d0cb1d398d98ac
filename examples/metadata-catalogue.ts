/**
 * The metadata of a store of files: what a file is, who owns it, and how much each owner may still store. Whatever happens at the same
 * time, a file is never overwritten by accident, and no owner stores more than allowed.
 *
 *     node dist/examples/metadata-catalogue.js
 */
import { KvClient } from "kvorum";

interface File {
  readonly owner: string;
  readonly bytes: number;
}

const quota = 100;
const prefix = "example:files:";
await using client = new KvClient(process.env.KVORUM_CONNECT);
const files = client.prefix(prefix);

/** Adds a file. False: there is one with this name, or its owner has no room left. */
async function add(path: string, file: File): Promise<boolean> {
  const { held } = await files
    .transaction()
    .if(path, "absent")
    .and(`used:${file.owner}`, "value", "<=", quota - file.bytes)
    .do((tx) => tx.set(path, JSON.stringify(file)).increment(`used:${file.owner}`, file.bytes))
    .commit();
  return held;
}

/** Moves a file. False: somebody has changed it meanwhile, or there is one with the new name. */
async function move(from: string, to: string): Promise<boolean> {
  const seen = await files.getWithRevision(from);
  if (seen === null) return false;
  const { held } = await files
    .transaction()
    .if(from, "revision", "=", seen.revision)
    .and(to, "absent")
    .do((tx) => tx.set(to, seen.value).delete(from))
    .commit();
  return held;
}

/** The files of a folder in their order. They are read page by page, so a folder may have millions. */
async function list(folder: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { key } of client.range(prefix + folder, { history: true }))
    paths.push(key.slice(prefix.length));
  return paths;
}

await add("/photos/b.jpg", { owner: "alice", bytes: 60 });
await add("/photos/a.jpg", { owner: "alice", bytes: 30 });
console.log(`alice has room for 20 more bytes: ${await add("/photos/c.jpg", { owner: "alice", bytes: 20 })}`);
console.log(`b.jpg may take the name of a.jpg: ${await move("/photos/b.jpg", "/photos/a.jpg")}`);
console.log(`b.jpg may become d.jpg: ${await move("/photos/b.jpg", "/photos/d.jpg")}`);
console.log(`photos: ${await list("/photos/")}`);
for await (const key of files.scan()) await files.delete(key);
