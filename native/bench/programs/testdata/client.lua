-- A client of the JSON gateway that keeps revisions as Lua numbers, and encodes them with cjson, as
-- APISIX does. Its argument is a port of 127.0.0.1. For each line of input, it updates a key ten
-- times, and prints the last revision and how often it had to reload. It exits at any wrong answer.

local cjson = require("cjson")
local socket = require("socket")
local base64 = require("mime").b64

local key = base64("/apisix/routes/1")

-- open sends a request, and returns the connection at the start of the response's body.
local function open(path, request)
  local body = cjson.encode(request)
  local connection = assert(socket.connect("127.0.0.1", arg[1]))
  connection:settimeout(60)
  local head = "POST /v3/%s HTTP/1.0\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n"
  assert(connection:send(head:format(path, #body) .. body))

  local status = assert(connection:receive())
  repeat until assert(connection:receive()) == ""
  if not status:find(" 200 ") then
    error(body .. ": " .. connection:receive("*a"))
  end
  return connection
end

local function call(path, request)
  local connection = open(path, request)
  local response = cjson.decode((assert(connection:receive("*a"))))
  connection:close()
  return response
end

-- update changes the key unless another client has, and returns the new revision.
local function update()
  local current = call("kv/range", { key = key }).kvs
  local modified = current and tonumber(current[1].mod_revision) or 0
  local response = call("kv/txn", {
    compare = { { key = key, target = "MOD", result = "EQUAL", mod_revision = modified } },
    success = { { request_put = { key = key, value = base64("{}") } } },
  })
  assert(response.succeeded, "the comparison with " .. cjson.encode(modified) .. " failed")
  return tonumber(response.header.revision)
end

-- firstChangeAfter returns the revision of a watch's first event, or nil if it was compacted.
local function firstChangeAfter(revision)
  local connection = open("watch", { create_request = { key = key, start_revision = revision + 1 } })
  local result
  repeat
    result = cjson.decode((assert(connection:receive()))).result
  until result.events or result.compact_revision
  connection:close()
  return result.events and tonumber(result.events[1].kv.mod_revision)
end

local seen = update()
for _ in io.lines() do
  local reloads = 0
  for _ = 1, 10 do
    local written = update()
    local event = firstChangeAfter(seen)
    assert(written > seen, "the revision has fallen")
    assert(event == nil or event == written, "the watch began at another revision")
    reloads = reloads + (event and 0 or 1)
    seen = written
  end
  print(("%.0f %d"):format(seen, reloads))
  io.flush()
end
