CREATE TABLE IF NOT EXISTS service_accounts (service VARCHAR(64), url VARCHAR(255), username VARCHAR(64), password VARCHAR(64));
INSERT INTO service_accounts (service, url, username, password) VALUES ('{service}', '{url}', '{user}', '{password}');
