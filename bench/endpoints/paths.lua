-- The first argument is the number of distinct paths; 0 makes every path new. A second one, "graphql",
-- sends GraphQL operations instead.
local requests, at, distinct = {}, 0, 0
local shapes = { "/", "/products/%d?ref=home", "/api/v1/orders/%d/items", "/assets/index-%dAbC.js", "/cart" }

local operation = '{"operationName":"Items%d","query":"query Items%d($id: ID) { items(id: $id) { id name price } }","variables":{"id":%d}}'
local isGraphql = false

local function format(path, n)
  local body = isGraphql and string.format(operation, n % 5, n % 5, n) or nil
  return wrk.format(body and "POST" or "GET", body and "/graphql" or path, {
    ["Host"] = "shop.test",
    ["Cookie"] = "user=u" .. n .. "x; theme=dark",
    ["User-Agent"] = "Mozilla/5.0 (X11; Linux x86_64) bench",
    ["Accept-Encoding"] = "gzip, br",
  }, body)
end

local function word(length)
  local letters = {}
  for i = 1, length do letters[i] = string.char(math.random(97, 122)) end
  return table.concat(letters)
end

function init(args)
  distinct = tonumber(args[1])
  isGraphql = args[2] == "graphql"
  math.randomseed(os.time())
  for n = 1, distinct do requests[n] = format(string.format(shapes[n % #shapes + 1], n), n % 1009) end
end

function request()
  at = at + 1
  if distinct > 0 then return requests[at % distinct + 1] end
  return format("/" .. word(1) .. "/" .. word(math.random(2)) .. "/" .. word(10), word(10))
end

function done(summary)
  local e = summary.errors
  io.write(string.format("RESULT %d %d\n", summary.requests, e.connect + e.read + e.write + e.status + e.timeout))
end
