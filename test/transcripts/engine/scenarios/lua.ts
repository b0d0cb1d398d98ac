import { type Scenario, scenario } from "./scenario.ts";

/** Returns a scenario with a script for each line of `text`. A script replies with its steps and `r`. */
function scripts(title: string, versions: Scenario["versions"], text: string): Scenario {
  return scenario(
    title,
    versions,
    text.replace(/\S.*/g, `multi EVAL 'local r $& return {os.clock() * 1e9, r}' 0`),
  );
}

/** Reaches the weights of src/lua and src/engine/scripts. */
export const luaScenarios: readonly Scenario[] = [
  scripts(
    "Lua language",
    7,
    `local t = {1, 2, 3, a = 1, b = 2} r = 0 for k, v in pairs(t) do r = r + v end for i, v in ipairs(t) do r = r + v end
    local t = {} for i = 1, 40 do t[i] = i t["k" .. i] = i end for i = 30, 40 do t[i] = nil end r = #t
    local t = {} t[("k"):rep(20000)] = 1 t[{}] = 2 r = ipairs({1, 2})({1, 2}, "1")
    local t = {} for i = 1, 17000 do t[-i] = true end
    local t = setmetatable({}, {__index = function(t, k) return k end, __newindex = function() end}) t.a = 1 r = t.b
    local function f(...) local t = {...} return select("#", ...) end r = f(unpack({1<<11:, #>>}))
    local function f() error("a") end r = {pcall(function() f() return 1 end), xpcall(f, tostring)}
    local function f(n) if n == 0 then error("a") end return 1 + f(n - 1) end r = pcall(f, 400)
    local co = coroutine.wrap(function(a, b) return coroutine.yield(a + b) end) r = {co(1, 2), co(4)}
    if r then r:<<9000:m>>() end r = {tostring({}), 1 / 3 .. ""}
    r = loadstring("local a = ... return a and {a, a + 1}")(1)
    r = {1 .. "", 0.5 .. "", "12" + 0, "1.5e3" + 0, tonumber("zz", 36), 2 ^ 10, math.frexp(8), math.random(9)}`,
  ),
  scripts(
    "Lua garbage and long functions",
    [8, 11],
    `local kept = {{}} for i = 1, 40 do r = #string.rep("x", 1e6 + i) end
    r = 0 <<500:r = r + 1 >>
    r = 0 <<4000:r = r + 1 >>`,
  ),
  scripts(
    "Lua strings",
    7,
    String.raw`local s = ("aB"):rep(100) r = {#s:sub(2), #s:reverse(), #(s .. "\200"):upper(), string.char(s:byte(1, 3))}
    local s = ("ab"):rep(100) r = {s:find("c", 1, true), s:find(("ab"):rep(70) .. "c", 1, true), s:find("bb", 1, true)}
    r = {("a (b) cc"):match("^([a-c]+) %b() (.-)$"), (("a b"):gsub("(%w)", "%1%1")), (("a b"):gsub(" ", "-")), ("a"):match("(%w)")}
    r = ("%s %5d %q %.2f %.1f %g"):format("a", 1, "a\n", 0.5, 1e22, 1e-30)`,
  ),
  scripts(
    "Lua libraries",
    7,
    String.raw`local t = {3, 1, 2} table.insert(t, 1, 4) table.remove(t, 2) table.sort(t) r = table.concat(t, ",") .. table.maxn(t)
    r = cjson.encode(cjson.new().decode([[{"a": [1.5,"<<40:x>>\n",true]}]]))
    r = cmsgpack.unpack(cmsgpack.pack({1, 0.1, 70000, "a"}))
    r = {struct.unpack("!4bi4d", struct.pack("!4bi4d", 1, 2, 0.5)), bit.tohex(255)}
    r = {redis.sha1hex("abc"), redis.status_reply("a"), redis.error_reply("b")}
    r = {redis.call("SET", "k", 0.1), redis.call("GET", "k"), redis.call("TIME"), redis.call("PING"), redis.call("ECHO", "a")}`,
  ),
];
