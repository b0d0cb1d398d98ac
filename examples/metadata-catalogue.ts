/**
 * Metadata for a file store: names, owners and quotas. Even under concurrent changes, no file is overwritten by accident and no
 * owner exceeds the quota.
 *
 *     node dist/examples/metadata-catalogue.js
 */
import { KvClient } from "kvorum";

interface File {
  readonly owner: string;
  readonly bytes: number;
}

const quota = 100;
await using client = new KvClient(process.env.KVORUM_CONNECT);
const files = client.prefix("example:files:");

/** Adds a file. Returns false if the name exists or the owner's quota would be exceeded. */
async function add(path: string, file: File): Promise<boolean> {
  const { held } = await files
    .transaction()
    .if(path, "absent")
    .and(`used:${file.owner}`, "value", "<=", quota - file.bytes)
    .do((tx) => tx.set(path, JSON.stringify(file)).increment(`used:${file.owner}`, file.bytes))
    .commit();
  return held;
}

/** Moves a file. Returns false if it is missing or was changed concurrently, or if the new name exists. */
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

/** Lists a folder's files in order. The range is fetched in pages, so a folder can have millions of files. */
async function list(folder: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { key } of files.range(folder, { history: true })) paths.push(key);
  return paths;
}

await add("/photos/b.jpg", { owner: "alice", bytes: 60 });
await add("/photos/a.jpg", { owner: "alice", bytes: 30 });
console.log(`alice has room for 20 more bytes: ${await add("/photos/c.jpg", { owner: "alice", bytes: 20 })}`);
console.log(`b.jpg may take the name of a.jpg: ${await move("/photos/b.jpg", "/photos/a.jpg")}`);
console.log(`b.jpg may become d.jpg: ${await move("/photos/b.jpg", "/photos/d.jpg")}`);
console.log(`photos: ${await list("/photos/")}`);
for await (const key of files.scan()) await files.delete(key);
