import { KvorumError } from "../../base/errors.ts";
import type { ClientFilter } from "../../peers/actions/members.ts";
import type { ClientActionName } from "../../peers/actions/table.ts";
import { unblockLocal, unblockWaiting } from "../../server/commands/client/client.ts";
import { killClients } from "../../server/commands/client/kill.ts";
import { listPage } from "../../server/commands/client/list.ts";
import { executeHotKeys } from "../../server/commands/info/hot-keys.ts";
import type { ShardParts } from "../parts.ts";
import type { ActionHandler } from "../requests.ts";

function withoutLinks(filter: ClientFilter): ClientFilter {
  return { ...filter, skipsLinks: true };
}

/** Executes CLIENT LIST, KILL and UNBLOCK, and HOTKEYS, for other members, which have checked the arguments and permissions. */
export function serveRemoteClients({ server, own, requests }: ShardParts): void {
  const serve = <Name extends ClientActionName>(action: Name, run: ActionHandler<Name>): void =>
    requests.onAction(action, (fields) => {
      if (fields.member !== own.id) throw new KvorumError("ERR", `its address now belongs to ${own.id}`);
      return run(fields);
    });
  serve("listClients", ({ filter, fromId }) => listPage(server, withoutLinks(filter), fromId));
  serve("killClients", ({ filter }) => ({ killed: killClients(server, withoutLinks(filter)) }));
  serve("hotKeys", (fields) => ({ reply: executeHotKeys(server, fields) }));
  serve("unblockClient", async ({ id, isError }) => {
    const client = server.clients.get(id);
    if (client === undefined) return {};
    if (unblockLocal(client, isError)) return { outcome: true };
    return { outcome: client.mayWait && (await unblockWaiting(client, isError)) };
  });
}
