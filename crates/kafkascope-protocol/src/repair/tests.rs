mod examples;
mod mutations;
mod rates;
