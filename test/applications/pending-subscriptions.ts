import { Cluster, type Command, Redis } from "ioredis";

/**
 * Prevents unhandled rejections of SUBSCRIBE and UNSUBSCRIBE in all ioredis clients of this process. The
 * adapters of socket.io ignore the promises of these commands, which reject if a test closes a subscriber
 * before it has connected or got its reply.
 */
export function allowPendingSubscriptions(): void {
  for (const { prototype } of [Redis, Cluster]) {
    const { sendCommand } = prototype;
    prototype.sendCommand = function (this: Redis & Cluster, command: Command, ...rest: never[]) {
      const reply = sendCommand.call(this, command, ...rest) as Promise<unknown>;
      if (command.name.endsWith("subscribe")) reply.catch(() => {});
      return reply;
    };
  }
}
