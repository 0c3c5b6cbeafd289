// A service with OpenTelemetry's HTTP instrumentation. Only the standard OTEL_* variables configure the SDK.
const { NodeSDK } = require("@opentelemetry/sdk-node")
const { HttpInstrumentation } = require("@opentelemetry/instrumentation-http")
const { metrics } = require("@opentelemetry/api")

new NodeSDK({ instrumentations: [new HttpInstrumentation()] }).start()
const orders = metrics.getMeter("shop").createCounter("orders")
orders.add(0)

const { FAULT, PORT } = process.env
const happens = (fault) => FAULT === fault && Math.random() < 0.1

require("node:http")
  .createServer((_, response) => {
    if (Math.random() < (FAULT === "fewer-orders" ? 0.05 : 0.3)) orders.add(1)
    const ms = happens("slow-tail") ? 3_000 : 20 + 60 * Math.random()
    setTimeout(() => response.writeHead(happens("errors") ? 500 : 200).end(), ms)
  })
  .listen(PORT, "127.0.0.1")
