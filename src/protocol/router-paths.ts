/** Responds with 200 on every listener and for any host, for the health checks of load balancers. */
export const routerHealthPath = "/.immunity/health"

/** In the router's folder; contains one folder per application. */
export const accessLogFolder = "access"
