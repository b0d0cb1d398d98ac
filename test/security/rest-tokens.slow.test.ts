import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { Machines } from "./machines.ts";
import { http, open, ports } from "./ports.ts";

test("no token of the REST port appears in the log, SLOWLOG, MONITOR, ACL LOG or CLIENT LIST", async () => {
  const [password, userPassword, wrong] = ["default-secret", "user-secret", "wrong-secret"] as const;
  await using machines = new Machines({
    environment: { KVORUM_REQUIREPASS: password },
    args: ["--loglevel", "debug", "--slowlog-log-slower-than", "0", "--slowlog-max-len", "1000"],
  });
  await machines.start(1);
  const attempt = machines.attempt(1);
  const post = (token: string, path: string, body?: object): Promise<string> =>
    http(attempt, ports.rest, path, body, `Bearer ${token}`);

  const monitors = [
    [ports.client, `AUTH ${password}\r\nMONITOR\r\n`],
    [ports.rest, `GET /monitor?_token=${password} HTTP/1.1\r\nHost: kvorum\r\n\r\n`],
  ] as const;
  const streams = monitors.map(([port, request]) => {
    const stream = { socket: open(attempt, port).on("error", () => {}), text: "" };
    stream.socket.on("data", (chunk) => (stream.text += chunk)).write(request);
    return stream;
  });
  await until(() => streams.every(({ text }) => /OK\s+\+?OK|data: .?OK/.test(text)));

  await post(password, "/", ["ACL", "SETUSER", "shop", "on", `>${userPassword}`, "~shop:*", "+@all"]);
  const { result: token } = JSON.parse(await post(password, `/acl/resttoken/shop/${userPassword}`));
  assert.match(
    await post(password, "/multi-exec", [["ACL", "RESTTOKEN", "shop", userPassword]]),
    /result|error/,
  );
  assert.match(await post(password, "/", ["ACL", "RESTTOKEN", "shop", wrong]), /wrong password/);
  const wrongToken = token.replace(/[^.]+$/, Buffer.from(wrong).toString("base64url"));
  for (const [one, expected] of [
    [password, /"result"/],
    [token, /NOPERM/],
    [wrong, /WRONGPASS/],
    [wrongToken, /WRONGPASS/],
  ] as const) {
    assert.match(await post(one, "/", ["GET", "forbidden"]), expected);
    assert.match(await http(attempt, ports.rest, `/set/forbidden/1?_token=${one}&EX=60`), expected);
    assert.match(await http(attempt, ports.rest, `/get/%zz?_token=${one}`), /percent-encoding/);
  }
  await post(token, "/get/shop:last");
  await until(() => streams.every(({ text }) => text.includes("shop:last")));

  const send = (command: string): Promise<string> => machines.send(1, password, command);
  /** Each output, with a text that shows that it has recorded these requests. */
  const outputs: Record<string, readonly [string, RegExp]> = {
    MONITOR: [streams[0]!.text, /forbidden/],
    "/monitor": [streams[1]!.text, /forbidden/],
    SLOWLOG: [await send("SLOWLOG GET -1"), /shop:last/],
    "ACL LOG": [await send("ACL LOG 100"), /(?=.*\bauth\b).*forbidden/s],
    "CLIENT LIST": [await send("CLIENT LIST"), /cmd=monitor.*cmd=monitor/s],
  };
  for (const { socket } of streams) socket.destroy();
  const { stdout, stderr } = await machines.stop(1, "SIGTERM");
  outputs["the log"] = [stdout + stderr, /debug/i];
  const secrets = [password, userPassword, wrong].flatMap((one) => [
    one,
    Buffer.from(one).toString("base64url"),
  ]);
  for (const [name, [text, evidence]] of Object.entries(outputs)) {
    assert.match(text, evidence, `${name}: ${text}`);
    for (const secret of secrets) assert.ok(!text.includes(secret), `${name} contains ${secret}: ${text}`);
  }
});
