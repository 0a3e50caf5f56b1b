mod examples;
mod mutations;
mod oracle;
mod rates;
