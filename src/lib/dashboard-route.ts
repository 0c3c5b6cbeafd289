/** The owner of the dashboard's route in the router's tables. No application can have this name. */
export const dashboardApp = "_dashboard"
