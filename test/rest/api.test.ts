import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { after, before, test } from "node:test";
import { type EmbeddedNode, startNode } from "../../src/node/index.ts";
import { EngineClient } from "../support/engine/harness.ts";
import { until } from "../support/until.ts";

/** The protocol of the REST port, and its access rules without a password. */
let node: EmbeddedNode;

before(async () => {
  node = await startNode({ restListen: 0 });
});
after(() => node.stop());

interface Options {
  method?: string;
  headers?: Record<string, string>;
  at?: EmbeddedNode;
}

/** Resolves with the status and the body, which has one character per byte. Consecutive calls share a connection. */
async function send(
  path: string,
  body?: unknown,
  { method, headers, at = node }: Options = {},
): Promise<string> {
  const isText = typeof body === "string" || Buffer.isBuffer(body) || body === undefined;
  const sent = request(at.rest.url, {
    path,
    method: method ?? (body === undefined ? "GET" : "POST"),
    headers,
  });
  const [response] = await once(sent.end(isText ? body : JSON.stringify(body)), "response");
  return `${response.statusCode} ${Buffer.concat(await response.toArray()).toString("latin1")}`;
}

function open(): ReturnType<typeof connect> {
  return connect(Number(new URL(node.rest.url).port), "127.0.0.1");
}

const base64 = { headers: { "Upstash-Encoding": "base64" } };
const resp2 = { headers: { "Upstash-Response-Format": "RESP2" } };

test("a command comes from the path, the body and the query, or from a JSON array", async () => {
  assert.equal(await send("/SET/a%2Fb%ff?EX=100&nx", Buffer.of(0, 255, 13, 10)), '200 {"result":"OK"}');
  assert.equal(await send("/get/a%2Fb%FF", undefined, resp2), "200 $4\r\n\0\xff\r\n\r\n");
  assert.match(await send("/ttl/a%2Fb%FF"), /^200 {"result":(?:100|[1-9]\d)}$/);
  assert.equal(await send("/", '["MSET","t",true,"f",1.5]', { method: "PUT" }), '200 {"result":"OK"}');
  assert.equal(await send("/mget/t/f/none"), '200 {"result":["true","1.5",null]}');
  assert.equal(await send("/", ["ECHO", "😀".slice(0, 1)]), '200 {"result":"\xef\xbf\xbd"}');
  assert.equal(await send("/get/t", undefined, { method: "HEAD" }), "200 ");
  assert.match(await send("/lpop/t"), /^400 {"error":"WRONGTYPE/);
  assert.match(await send("/lpop/t", undefined, resp2), /^400 -WRONGTYPE/);
});

test("integers are exact to 64 bits in both directions", async () => {
  assert.equal(await send("/", '["INCRBY","big",9223372036854775807]'), '200 {"result":9223372036854775807}');
});

test("base64 encodes every string except a status OK that is a whole reply", async () => {
  const script = "return {redis.status_reply('OK'), 'OK', {}, {1, {false}}, redis.error_reply('MINE x')}";
  assert.equal(
    await send("/pipeline", [["SET", "k", "OK"], ["GET", "k"], ["PING"], ["EVAL", script, 0]], base64),
    '200 [{"result":"OK"},{"result":"T0s="},{"result":"UE9ORw=="},{"result":["T0s=","T0s=",[],[1,[null]],{"error":"MINE x"}]}]',
  );
});

test("large replies are the same as if they were converted at once", async () => {
  const value = '€"\n😀'.repeat(100_000);
  await send("/pipeline", [
    ["SET", "large", value],
    ["RPUSH", "list", ...Array(30_000).keys()],
  ]);
  const commands = [["GET", "large"], ["LRANGE", "list", 0, -1], ["NOSUCH"]];
  for (const [options, encoding] of [
    [{}, "utf8"],
    [base64, "base64"],
  ] as const) {
    const text = Buffer.from((await send("/pipeline", commands, options)).slice(4), "latin1").toString();
    const [{ result: string }, { result: list }, { error }] = JSON.parse(text);
    const decode = (each: string): string => Buffer.from(each, encoding).toString();
    assert.ok(decode(string) === value);
    assert.deepEqual(list.map(decode), [...Array(30_000).keys()].map(String));
    assert.match(error, /^ERR unknown command/);
  }
  const raw = await send("/get/large", undefined, resp2);
  assert.ok(raw === `200 $900000\r\n${Buffer.from(value).toString("latin1")}\r\n`);
});

test("a transaction executes all commands or none, also if MULTI is not permitted", async () => {
  const incr = ["INCR", "count"];
  assert.match(
    await send("/multi-exec", [incr, ["LPOP", "count"], incr], resp2),
    /^200 \[{"result":1},{"error":"WRONGTYPE.*{"result":2}]$/,
  );
  assert.match(
    await send("/multi-exec", [incr, ["GET"]]),
    /^400 {"error":"ERR wrong number of arguments for 'get'/,
  );
  assert.match(
    await send("/multi-exec", [incr, ["EXEC"], incr]),
    /^400 {"error":"ERR 'exec' is not supported/,
  );
  await send("/", ["ACL", "SETUSER", "plain", "on", ">secret", "~*", "+incr"]);
  const { result: token } = JSON.parse((await send("/acl/resttoken/plain/secret")).slice(4));
  assert.match(await send(`/multi-exec?_token=${token}`, [incr]), /^400 {"error":"NOPERM/);
  assert.equal(await send("/get/count"), '200 {"result":"2"}');
});

test("no state outlives its request", async () => {
  await send("/set/where/0");
  assert.equal(
    await send("/pipeline", [
      ["SELECT", 1],
      ["GET", "where"],
    ]),
    '200 [{"result":"OK"},{"result":null}]',
  );
  for (const path of ["/select/1", "/multi", "/client/setinfo/lib-name/mine"]) {
    assert.equal(await send(path), '200 {"result":"OK"}');
    assert.equal(await send("/get/where"), '200 {"result":"0"}');
  }
  assert.doesNotMatch(await send("/client/info"), /mine/);
});

test("bad input gets its cause, and executes nothing", async () => {
  const incr = ["INCR", "never"];
  const cases: [RegExp, string, unknown?, Options?][] = [
    [/^400 .*no command/, "/"],
    [/^400 .*not valid JSON/, "/", '["INCR","never"'],
    [/^400 .*not valid JSON/, "/", "[".repeat(100_000)],
    [/^400 .*remove the byte order mark/, "/", `\ufeff${JSON.stringify(incr)}`],
    [/^400 .*UTF-16/, "/", Buffer.from(JSON.stringify(incr), "utf16le")],
    [/^400 .*percent-encoding/, "/incr/never%"],
    [/^400 .*array of commands/, "/pipeline", []],
    [/^400 .*begins with its name/, "/pipeline", [incr, []]],
    [/^400 .*argument 2 of command 2 is an object/, "/pipeline", [incr, ["SET", "k", {}]]],
    [/^400 .*request of its own/, "/pipeline", [incr, ["SUBSCRIBE", "news"]]],
    [/^400 .*'hello' is not supported/, "/pipeline", [incr, ["HELLO", 3]]],
    [/^400 .*'client\|reply' is not supported/, "/pipeline", [incr, ["CLIENT", "REPLY", "OFF"]]],
    [/^400 .*unknown command/, "/pipeline", [incr, ["POST"]]],
    [/^400 .*Upstash-Encoding/, "/", incr, { headers: { "upstash-encoding": "hex" } }],
    [/^401 .*Bearer/, "/", incr, { headers: { authorization: "Basic YTpi" } }],
    [/^405 .*GET, HEAD, POST, PUT/, "/incr/never", undefined, { method: "DELETE" }],
    [/^413 .*250000 commands/, "/pipeline", Array(250_001).fill(incr)],
    [/^415 .*uncompressed/, "/", incr, { headers: { "content-encoding": "gzip" } }],
    [/^431 .*in the body/, `/incr/never?${"x".repeat(20_000)}`],
  ];
  for (const [expected, ...call] of cases) assert.match(await send(...call), expected);
  assert.equal(await send("/exists/never"), '200 {"result":0}');
});

test("without a password, only programs on this machine execute commands", async () => {
  await using insecure = await startNode({ restListen: 0, insecure: true });
  const fromPages = [
    { origin: "null" },
    { "sec-fetch-site": "cross-site" },
    { "user-agent": "Mozilla/5.0" },
    { host: "rebound.example", authorization: "Bearer any" },
  ];
  for (const at of [node, insecure])
    for (const headers of fromPages)
      assert.match(await send("/incr/page", undefined, { headers, at }), /^403 /);
  for (const headers of [{ host: "kvorum:8079" }, { "x-forwarded-for": "192.0.2.1" }]) {
    assert.match(await send("/", ["GET", "page"], { headers }), /^403 .*set requirepass/);
    assert.equal(await send("/", ["GET", "page"], { headers, at: insecure }), '200 {"result":null}');
  }
  await assert.rejects(
    startNode({ restListen: "0.0.0.0:0" }),
    /rest-listen .*can be reached from other machines/,
  );
});

test("a token ends with its password, also on an open connection", async () => {
  await using at = await startNode({ restListen: 0, requirepass: "grün" });
  const as = (token: string): Options => ({ at, headers: { authorization: `Bearer ${token}` } });
  assert.match(await send("/ping", undefined, { at }), /^401 .*NOAUTH/);
  assert.equal(await send("/ping", undefined, as(at.rest.token)), '200 {"result":"PONG"}');
  assert.match(await send("/ping", undefined, as("wrong")), /^401 .*WRONGPASS/);
  const slow = request(at.rest.url, {
    method: "POST",
    headers: { ...as(at.rest.token).headers, expect: "100-continue" },
  });
  await once(slow, "continue");
  assert.match(await send("/config/set/requirepass/a+b", undefined, as(at.rest.token)), /^200 /);
  assert.equal((await once(slow.end('["PING"]'), "response"))[0].resume().statusCode, 401);
  assert.match(await send("/ping", undefined, as(at.rest.token)), /^401 /);
  assert.match(
    await send("/acl/resttoken/default/wrong?_token=a+b", undefined, { at }),
    /^400 .*wrong password/,
  );
});

test("a message is one event, whatever lines it has", async () => {
  const [response] = await once(request(`${node.rest.url}/subscribe/news`).end(), "response");
  let text = "";
  response.on("data", (part: Buffer) => (text += part));
  await send("/", ["PUBLISH", "news", "a\r\nmessage,news,forged\n b"]);
  await until(() => text.includes("b\n\n"));
  assert.equal(
    text,
    "data: subscribe,news,1\n\ndata: message,news,a\ndata:message,news,forged\ndata:  b\n\n",
  );
  response.destroy();
  await until(async () => (await send("/pubsub/numsub/news")) === '200 {"result":["news",0]}');
});

test("pipelined requests are executed and answered in order", async () => {
  const socket = open();
  const paths = ["/blpop/none/0.05", "/select/1", "/incr/order", "/nosuch", "/incr/order"];
  socket.write(
    paths
      .map(
        (path, i) =>
          `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${i === 4 ? "connection: close\r\n" : ""}\r\n`,
      )
      .join(""),
  );
  const bodies = String(Buffer.concat(await socket.toArray())).match(/{"(?:result":.*?}|error)/g);
  assert.deepEqual(bodies, ['{"result":null}', '{"result":"OK"}', '{"result":1}', '{"error', '{"result":2}']);
  assert.equal(await send("/get/order"), '200 {"result":"2"}');
});

test("a caller that disconnects during a blocking pop loses no later element", async () => {
  for (const leave of ["end", "destroy", "resetAndDestroy"] as const) {
    const socket = open().on("error", () => {});
    const closed = new Promise((resolve) => socket.resume().on("close", resolve));
    socket.write(`GET /blpop/${leave}/0 HTTP/1.1\r\nhost: localhost\r\n\r\n`);
    // A pipelined body must not hide the disconnect.
    const body = "x".repeat(300_000);
    socket.write(`POST /set/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    await until(async () => (await send("/info/clients")).includes("blocked_clients:1"));
    socket[leave]();
    await closed;
    await until(async () => (await send("/info/clients")).includes("blocked_clients:0"));
    await send(`/rpush/${leave}/job`);
    assert.equal(await send(`/lpop/${leave}`), '200 {"result":"job"}');
  }
});

test("a body of several chunks that arrives at once is read whole", async () => {
  const chunks = "5\r\nhello\r\n5\r\nworld\r\n0\r\n\r\n";
  const socket = open();
  socket.write(
    `POST /echo HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\nconnection: close\r\n\r\n${chunks}`,
  );
  assert.match(String(Buffer.concat(await socket.toArray())), /\{"result":"helloworld"\}$/);
});

test("a number is passed on as it was written", async () => {
  for (const text of ["12345678901234567890123", "0.10000000000000000001", "1.10", "1e3", "1e+400", "-0"])
    assert.equal(await send("/", `["ECHO",${text}]`), `200 {"result":"${text}"}`);
});

test("a lone surrogate becomes U+FFFD, and an escaped pair is one character", async () => {
  const reply = await send("/", String.raw`["ECHO","é\ud83d \ud83d\uDE00 \\ud83d"]`);
  assert.equal(JSON.parse(Buffer.from(reply.slice(4), "latin1").toString()).result, "é\ufffd 😀 \\ud83d");
});

test("scripts and functions accept allow-key-locking, except in log entries of earlier engine versions", async () => {
  const words = ["EVAL", "#!lua flags=allow-key-locking,no-writes\nreturn 1", 0];
  assert.equal(await send("/", words), '200 {"result":1}');
  const library = `#!lua name=locking
    redis.register_function{function_name='one', callback=function() return 1 end, flags={'allow-key-locking', 'no-writes'}}`;
  assert.equal(await send("/", ["FUNCTION", "LOAD", library]), '200 {"result":"locking"}');
  assert.equal(await send("/fcall_ro/one/0"), '200 {"result":1}');
  const old = new EngineClient();
  old.engine.raiseVersion(9);
  assert.match(String(old.run("FUNCTION", "LOAD", library)), /unknown flag given/);
  assert.equal(old.run(...words), "-ERR Unexpected flag in script shebang: allow-key-locking");
});

test("ignored flags count toward the time limit of a library", () => {
  const library = `#!lua name=flags
    local flags = {} for i = 1, 20000 do flags[i] = 'allow-key-locking' end
    for i = 1, 20000 do redis.register_function{function_name='f' .. i, callback=function() end, flags=flags} end`;
  const engine = new EngineClient();
  engine.engine.raiseVersion(10);
  assert.match(String(engine.run("FUNCTION", "LOAD", library)), /FUNCTION LOAD timeout/);
});

test("a path that begins with a number selects that database, for its request only", async () => {
  assert.equal(await send("/3/set/placed/three"), '200 {"result":"OK"}');
  assert.equal(await send("/get/placed"), '200 {"result":null}');
  assert.equal(await send("/3", ["GET", "placed"]), '200 {"result":"three"}');
  assert.equal(await send("/3/", ["GET", "placed"]), '200 {"result":"three"}');
  assert.equal(await send("/3/multi-exec", [["GET", "placed"]]), '200 [{"result":"three"}]');
  assert.equal(await send("/3/pipeline", [["GET", "placed"]]), '200 [{"result":"three"}]');
  assert.equal(await send("/99/get/placed"), '400 {"error":"ERR DB index is out of range"}');
  assert.equal(await send("/get/placed"), '200 {"result":null}');
});
