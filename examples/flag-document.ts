/**
 * Feature flags in one JSON document. A write changes a single flag by its path, and every process sees it:
 *
 *     node dist/examples/flag-document.js
 *     redis-cli json.toggle web/flags '$.darkMode.enabled'
 *     redis-cli json.arrappend web/flags '$.newCheckout.users' '"ada"'
 */
import { KvClient } from "kvorum";
import { z } from "zod";

/** A flag is on for everyone if it is enabled, and otherwise only for the listed users. */
const flags = z.record(z.string(), z.object({ enabled: z.boolean(), users: z.array(z.string()) }));
const defaults: z.infer<typeof flags> = {
  darkMode: { enabled: false, users: [] },
  newCheckout: { enabled: false, users: [] },
};

await using client = new KvClient(process.env.KVORUM_CONNECT);
// The first process creates the document, and later ones leave it unchanged.
await client.json.set("web/flags", "$", defaults, { ifAbsent: true });
await using config = await client.config("web/", {
  schema: z.object({ flags }),
  onRefused: ({ message }) => console.log(message),
});

/** Reads only local memory, so it is cheap enough for every request. */
function flagsOf(user: string): string[] {
  return Object.entries(config.current.flags)
    .filter(([, { enabled, users }]) => enabled || users.includes(user))
    .map(([name]) => name);
}

function show(): void {
  console.log(["ada", "bob"].map((user) => `${user}: [${flagsOf(user).join(", ")}]`).join(" "));
}

show();
for await (const _ of config.changes()) show();
