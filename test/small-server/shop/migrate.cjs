const pool = new (require("pg").Pool)({ connectionString: process.env.DATABASE_URL })
pool.query(require("node:fs").readFileSync("schema.sql", "utf8")).then(() => pool.end())
